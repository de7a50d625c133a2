/**
 * Rejects expressions that Liquid accepts but misreads. Liquid skips what it cannot combine, so `agent.os eq "linux"`
 * would be true for every agent, and a comparison without a right side always false.
 */
import { TypeGuards, Value, type Template } from "liquidjs";

type Token = Value["initial"]["postfix"][number];

/** The first problem with an expression in these templates or their children, if any. */
export function expressionProblem(templates: readonly Template[]): string | undefined {
  for (const template of templates) {
    for (const argument of template.arguments?.() ?? []) {
      const problem = argument instanceof Value ? orderProblem(argument.initial.postfix) : undefined;
      if (problem !== undefined) return problem;
    }
    const below = expressionProblem(childrenOf(template));
    if (below !== undefined) return below;
  }
  return undefined;
}

function childrenOf(template: Template): Template[] {
  const steps = template.children?.(false, true);
  if (steps === undefined) return [];
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Values and operators must alternate in source order. */
function orderProblem(tokens: readonly Token[]): string | undefined {
  let before: Token | undefined;
  let wantsValue = true;
  for (const token of tokens.toSorted((a, b) => a.begin - b.begin)) {
    const text = token.getText();
    if (TypeGuards.isOperatorToken(token)) {
      const isUnary = token.operator === "not";
      if (isUnary !== wantsValue) return `expected ${wantsValue ? "a value" : "an operator"}, found ${text}`;
      wantsValue = true;
    } else {
      if (!wantsValue) return `missing operator between ${before?.getText()} and ${text}`;
      const inner = "initial" in token ? orderProblem((token as unknown as Value).initial.postfix) : undefined;
      if (inner !== undefined) return inner;
      wantsValue = false;
    }
    before = token;
  }
  return wantsValue ? `a value is missing after ${before?.getText()}` : undefined;
}
