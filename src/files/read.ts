/** Reads user-provided files, for all programs. Errors of the file system pass through with their `code`. */
import { readFile } from "node:fs/promises";
import { decodePem, decodeText } from "../domain/text/decode.ts";
import { decodeSecret } from "../domain/text/secret-text.ts";

/** YAML, JSON or other text. */
export const readText = async (file: string): Promise<string> => decodeText(await readFile(file));

/** Certificates or keys; `pem.ts` checks them. */
export const readPem = async (file: string): Promise<string> => decodePem(await readFile(file));

/** A token or password, without surrounding white space. */
export const readSecretText = async (file: string): Promise<string> => decodeSecret(await readFile(file));
