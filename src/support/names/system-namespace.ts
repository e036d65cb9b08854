/** The namespace that holds API tokens and the list of namespaces. No client can create a namespace with this name. */
export const systemNamespace = "_system";
