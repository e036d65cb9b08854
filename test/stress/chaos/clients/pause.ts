/** The sleep function that all clients share. */
export const pause = async (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
