/** `myrctl completion SHELL`: the completion scripts, and the hidden command that they call. */
import { Argument, type Command } from "commander";
import type { Context } from "../../command.ts";
import { complete } from "./complete.ts";

const SHELLS = ["bash", "zsh", "fish"] as const;
type Shell = (typeof SHELLS)[number];

const SCRIPTS: Readonly<Record<Shell, string>> = {
  bash: `# bash completion of myrctl
_myrctl() {
  local IFS=$'\\n' word="\${COMP_WORDS[COMP_CWORD]}"
  COMPREPLY=($(myrctl __complete -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null | cut -f1))
  # without a candidate the shell offers files
  [[ \${#COMPREPLY[@]} -gt 0 || $word == -* ]] || compopt -o default 2>/dev/null
}
complete -F _myrctl myrctl`,
  zsh: `#compdef myrctl
# zsh completion of myrctl
_myrctl() {
  local -a candidates
  local line
  while IFS= read -r line; do
    candidates+=("\${\${line%%$'\\t'*}//:/\\\\:}:\${line#*$'\\t'}")
  done < <(myrctl __complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null)
  if (( \${#candidates} )); then _describe -V myrctl candidates; else _files; fi
}
if [ "$funcstack[1]" = "_myrctl" ]; then _myrctl "$@"; else compdef _myrctl myrctl; fi`,
  fish: `# fish completion of myrctl
function __myrctl_complete
    myrctl __complete -- (commandline -opc)[2..-1] (commandline -ct) 2>/dev/null
end
complete -c myrctl -f -a '(__myrctl_complete)'
complete -c myrctl -F -n 'string match -qr -- "-file\\$" (commandline -opc)[-1]'`,
};

const HELP = `
Names of rollouts, fleets, agents and other resources are fetched from the current server.

To enable completion:
  bash   source <(myrctl completion bash)            in ~/.bashrc
  zsh    source <(myrctl completion zsh)             in ~/.zshrc, after compinit
  fish   myrctl completion fish > ~/.config/fish/completions/myrctl.fish`;

export function addCompletion(program: Command, context: Context): void {
  program
    .command("completion")
    .addArgument(new Argument("<shell>", "Shell to generate the script for").choices(SHELLS))
    .description("Print a shell completion script")
    .addHelpText("after", HELP)
    .action((shell: Shell) => context.io.out(SCRIPTS[shell]));
  program
    .command("__complete", { hidden: true })
    .argument("[words...]", "Words after the program name; the last one may be empty")
    .action(async (words: string[]) => {
      // Completion never prints errors.
      const found = await complete(program, words, context).catch(() => []);
      if (found.length > 0) context.io.out(found.map(({ value, about }) => `${value}\t${about}`).join("\n"));
    });
}
