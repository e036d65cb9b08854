/** Must equal the version in package.json. */
export const version = "0.17.0";
