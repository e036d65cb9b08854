/** The body of a registration that outlives its test. */
export const instance = { address: "10.0.0.1", port: 8080, ttl: 600 };
