/** Lets the compiler read what the package's modules export, for the tests that must cover every declaration. */
import { join } from "node:path";
import { API, SymbolFlags, type Checker, type Symbol as Declared } from "typescript/sync";

const root = join(import.meta.dirname, "../../..");

/** The file with the types of each module. `synod/jobs` exports a part of `synod/worker`. */
export const modules = {
  synod: "src/client/index.ts",
  "synod/pipeline": "src/client/pipeline.ts",
  "synod/time": "src/client/time.ts",
  "synod/testing": "src/testing/types.d.ts",
  "synod/testing/worker": "scripts/package/testing-worker.d.ts",
  "synod/worker": "scripts/package/worker.d.ts",
} as const;

export interface Export {
  readonly file: string;
  readonly name: string;
  readonly symbol: Declared;
}

/** The compiler runs in a process of its own, which ends after `use`. So the result must contain none of its objects. */
export function withExports<Result>(
  files: readonly string[],
  use: (exports: readonly Export[], checker: Checker) => Result,
): Result {
  const api = new API({ cwd: root });
  try {
    const { options } = api.parseConfigFile(join(root, "src/client/tsconfig.json"));
    const paths = files.map((file) => join(root, file));
    const program = api.createProgram(paths, { ...options, types: ["@cloudflare/workers-types"] });
    const { checker } = program.getProject();
    const exports = files.flatMap((file) => {
      const module = checker.getSymbolOfSourceFile(join(root, file));
      if (module === undefined) throw new Error(`${file} is no module`);
      return checker.getExportsOfModule(module).map((one) => {
        const symbol = one.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(one) : one;
        return { file, name: one.name, symbol };
      });
    });
    return use(exports, checker);
  } finally {
    api.close();
  }
}

/** True for a declaration of the platform, such as `Promise` or a member of `RequestInit`. */
export const isForeign = ({ declarations }: Declared): boolean =>
  declarations.some(({ path }) => /node_modules|^bundled:/.test(path));

/** False for the members that the package's declarations leave out, and for those of the platform. */
export const isPublic = (member: Declared, checker: Checker): boolean =>
  !member.name.includes("#") &&
  !isForeign(member) &&
  !checker.getJsDocTagsOfSymbol(member).some(({ name }) => name === "internal");
