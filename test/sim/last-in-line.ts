/** Lowers the process priority of CPU-bound test files. Vitest runs it before each of them. */
import { setPriority } from "node:os";

setPriority(5);
