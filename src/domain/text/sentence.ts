/** Turns a message, which starts in lower case, into a sentence. */

/** Only a plain first word changes: commands and names such as `otlp/backend` keep their case. */
export const capitalizePlain = (text: string): string =>
  /^(?!myrctl )[a-z]+(?:[ ;,]|$)/.test(text) ? text.charAt(0).toUpperCase() + text.slice(1) : text;

export const sentence = (text: string): string =>
  text === "" ? "" : `${capitalizePlain(text)}${/[.!?]$/.test(text) ? "" : "."}`;
