/**
 * Vitest makes Node.js read and keep the source map of every package that a worker loads. Our own code needs none,
 * because stripping its types keeps every position.
 */
import { setSourceMapsSupport } from "node:module";

setSourceMapsSupport(false);
