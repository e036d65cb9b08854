/** The client's address. When deployed, the platform sets this header and overwrites a value from the client. */
export const addressOf = (headers: Headers): string | null => headers.get("cf-connecting-ip");
