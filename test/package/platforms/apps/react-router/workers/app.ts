import { createRequestHandler } from "react-router";

const handle = createRequestHandler(async () => import("virtual:react-router/server-build"), import.meta.env.MODE);

export default { fetch: async (request: Request): Promise<Response> => handle(request) };
