/**
 * `synod complete`: prints a completion script for a shell. The script calls `synod complete SHELL --word ...` at each
 * Tab, so a saved script stays right for later versions. Without candidates the shell completes file names. Makes no
 * request.
 */
import { command, type Command } from "./command.ts";
import { print } from "../program/output.ts";

const scripts: Readonly<Record<string, string>> = {
  bash: `_synod() {
  local IFS=$'\\n'
  COMPREPLY=($(synod complete bash --word="\${COMP_WORDS[COMP_CWORD]}" -- "\${COMP_WORDS[@]:1:COMP_CWORD-1}"))
}
complete -o default -F _synod synod
`,
  zsh: `_synod() {
  local -a found
  found=(\${(f)"$(synod complete zsh --word="$PREFIX" -- "\${(@)words[2,CURRENT-1]}")"})
  if (( $#found )); then compadd -a found; else _files; fi
}
compdef _synod synod
`,
  fish: `function __synod
  set -l word (commandline -ct)
  set -l before (commandline -opc)
  set -e before[1]
  set -l found (synod complete fish --word="$word" -- $before)
  if set -q found[1]; printf '%s\\n' $found; else; __fish_complete_path "$word"; end
end
complete -c synod -f -a '(__synod)'
`,
};

/** @param table returns all commands. It is a function because the table includes this command. */
export const completion = (table: () => Promise<readonly Command[]>): Command =>
  command({
    name: "complete",
    about: "print the completion script for a shell",
    usage: ["bash|zsh|fish"],
    verbs: Object.keys(scripts),
    words: [1, Infinity],
    flags: {
      word: { value: "TEXT", about: "for the script: print the completions of TEXT after the other arguments" },
    },
    notes: `Add one line to the configuration of your shell.

In ~/.bashrc:
  eval "$(synod complete bash)"
In ~/.zshrc, after compinit:
  eval "$(synod complete zsh)"
In ~/.config/fish/config.fish:
  synod complete fish | source`,
    async run({ values: { word }, words: [shell = "", ...before] }) {
      if (word === undefined) print(scripts[shell] ?? "");
      else for (const one of completionsOf(await table(), before, word)) print(`${one}\n`);
      return 0;
    },
  });

/** @param before the arguments between `synod` and the incomplete `word`. */
export function completionsOf(table: readonly Command[], before: readonly string[], word: string): readonly string[] {
  const [name = "help", ...args] = before;
  const found = table.find((one) => one.name === name);
  const names = name === "help" && args.length === 0 ? table.map((one) => one.name) : [];
  return (found === undefined ? names : candidates(found, args, word)).filter((one) => one.startsWith(word));
}

function candidates(declared: Command, args: readonly string[], word: string): readonly string[] {
  const { verbs = [], programAfter = "--" } = declared;
  if (args.includes(programAfter)) return [];
  const flags = new Map(Object.entries(declared.flags).map(([name, flag]) => [`--${name}`, flag]));
  const last = flags.get(args.at(-1) ?? "");
  if (last?.value !== undefined) return last.offers ?? [];
  if (word.startsWith("-")) return [...flags.keys(), "--help"].filter((flag) => !args.includes(flag));
  return verbs.some((verb) => args.includes(verb)) ? [] : verbs;
}
