/**
 * The namespaces of `synod doctor`, and the only ones in which a client can make a replica reload its data.
 * @param generation from 1. `synod doctor` uses the next generation once a namespace's snapshot has grown too
 * expensive.
 */
export const doctorNamespace = (generation: number): string =>
  generation === 1 ? "synod-doctor" : `synod-doctor-${generation}`;

export const isDoctorNamespace = (namespace: string): boolean => /^synod-doctor(-[1-9][0-9]*)?$/.test(namespace);

/** The queue of a doctor's namespace whose jobs go to an entrypoint, and run none of the app's handlers (SPEC J44). */
export const probeQueue = (entrypoint: string): string => `probe.${entrypoint.replace(/\W/g, "-")}`;
