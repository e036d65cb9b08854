/** The form of a namespace's name, which is that of a DNS label. An HTML form can use it as its `pattern`. */
export const namespacePattern: string = String.raw`[a-z0-9]([a-z0-9\-]{0,61}[a-z0-9])?`;

const whole = new RegExp(`^${namespacePattern}$`);

export const isNamespace = (text: string): boolean => whole.test(text);
