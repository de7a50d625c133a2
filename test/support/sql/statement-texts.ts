/** Finds the texts that a query call can send: one for each branch, loop element and caller that its text depends on. */
import * as ts from "typescript/unstable/ast";
import type { Checker } from "typescript/unstable/sync";
import { evaluateIn } from "./module-scope.ts";

export type Source = {
  checker: Checker;
  /** Example values for an expression that depends on run-time data. */
  examplesOf(node: ts.Node): readonly unknown[] | undefined;
  callersOf(declaration: ts.Node): readonly ts.CallExpression[];
};

/** Thrown when an expression has several possible values. The evaluation then restarts once for each option. */
class Fork extends Error {
  readonly key: unknown;
  readonly options: readonly unknown[];
  constructor(key: unknown, options: readonly unknown[]) {
    super();
    this.key = key;
    this.options = options;
  }
}

export function descendants(root: ts.Node, found: ts.Node[] = []): ts.Node[] {
  found.push(root);
  root.forEachChild((child) => void descendants(child, found));
  return found;
}

export async function valuesOf(
  root: ts.Node,
  source: Source,
  chosen = new Map<unknown, unknown>(),
): Promise<unknown[]> {
  function choose<T>(key: unknown, options: readonly T[]): T {
    if (!chosen.has(key)) throw new Fork(key, options);
    return chosen.get(key) as T;
  }

  async function evaluate(node: ts.Node): Promise<unknown> {
    const examples = source.examplesOf(node);
    if (examples !== undefined) return choose(examples, examples);
    if (ts.isStringLiteral(node) || ts.isNoSubstitutionTemplateLiteral(node)) return node.text;
    if (ts.isParenthesizedExpression(node)) return evaluate(node.expression);
    if (ts.isConditionalExpression(node))
      return evaluate(choose(node.condition.getText(), [true, false]) ? node.whenTrue : node.whenFalse);
    if (ts.isTemplateExpression(node)) {
      let text = node.head.text;
      for (const span of node.templateSpans) text += String(await evaluate(span.expression)) + span.literal.text;
      return text;
    }
    if (ts.isCallExpression(node) && ts.isIdentifier(node.expression)) {
      const fragment = (await evaluate(node.expression)) as (...values: unknown[]) => unknown;
      const values: unknown[] = [];
      for (const argument of node.arguments) values.push(await evaluate(argument));
      return fragment(...values);
    }
    const locals = new Map<string, unknown>();
    const inside = descendants(node);
    for (const name of inside.filter(ts.isIdentifier)) {
      const declaration = source.checker.getSymbolAtLocation(name)?.valueDeclaration?.resolve();
      if (declaration === undefined || inside.includes(declaration) || !isLocal(declaration)) continue;
      locals.set(name.text, await (name === node ? evaluateLocal(declaration) : evaluate(name)));
    }
    return evaluateIn(node.getSourceFile().fileName, node.getText(), locals);
  }

  async function evaluateLocal(node: ts.Node): Promise<unknown> {
    if (ts.isParameterDeclaration(node)) {
      const index = (node.parent as ts.FunctionDeclaration).parameters.indexOf(node);
      const argument = choose(node.parent, source.callersOf(node.parent)).arguments[index] ?? node.initializer;
      return argument === undefined ? undefined : evaluate(argument);
    }
    if (ts.isBindingElement(node) && ts.isArrayBindingPattern(node.parent)) {
      const list = node.parent.parent;
      if (isConstant(list) && list.initializer !== undefined)
        return ((await evaluate(list.initializer)) as unknown[])[node.parent.elements.indexOf(node)];
    }
    if (isConstant(node)) {
      const statement = node.parent.parent;
      if (ts.isForOfStatement(statement))
        return choose(node, [...((await evaluate(statement.expression)) as unknown[])]);
      const value = node.initializer === undefined ? undefined : await evaluate(node.initializer);
      // Accept only primitives, because later statements could modify an array or an object.
      if (typeof value !== "object") return value;
    }
    throw new Error(`${node.getText()} is only known at run time`);
  }

  try {
    return [await evaluate(root)];
  } catch (error) {
    if (!(error instanceof Fork)) throw error;
    if (error.options.length === 0)
      throw new Error("no caller, loop element or example gives the text", { cause: error });
    const values: unknown[] = [];
    for (const option of error.options)
      values.push(...(await valuesOf(root, source, new Map(chosen).set(error.key, option))));
    return [...new Set(values)];
  }
}

const isConstant = (node: ts.Node): node is ts.VariableDeclaration =>
  ts.isVariableDeclaration(node) && (node.parent.flags & ts.NodeFlags.Const) !== 0;

const isLocal = (node: ts.Node): boolean =>
  ts.isParameterDeclaration(node) ||
  ts.isBindingElement(node) ||
  (ts.isVariableDeclaration(node) && !ts.isSourceFile(node.parent.parent.parent));
