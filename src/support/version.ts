/** Must equal the version in package.json. */
export const version = "0.16.0";
