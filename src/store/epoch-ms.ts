/** SQL: a timestamp as whole milliseconds since 1970. */
export const msOf = (time: string): string => `floor(extract(epoch from ${time}) * 1000)::float8`;
