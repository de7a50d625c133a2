/** A count with its noun: `1 host`, `2 hosts`. Pass `many` for an irregular plural. */
export const plural = (count: number, one: string, many = `${one}s`): string => `${count} ${count === 1 ? one : many}`;
