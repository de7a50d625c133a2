/** Matches a selector against labels. Every label and every expression must match. */
import type { Selector } from "../gitops/kinds/fields.ts";

type Labels = Readonly<Record<string, string>>;
export type Condition = NonNullable<Selector["matchExpressions"]>[number];

export function matches(selector: Selector, labels: Labels): boolean {
  return (
    Object.entries(selector.matchLabels ?? {}).every(([key, value]) => labelOf(labels, key) === value) &&
    (selector.matchExpressions ?? []).every((expression) => TESTS[expression.operator](labels, expression))
  );
}

/** Own properties only: `constructor` is a label only if it was set. */
export const labelOf = (labels: Labels, key: string): string | undefined =>
  Object.hasOwn(labels, key) ? labels[key] : undefined;

const isIn = (labels: Labels, { key, values = [] }: Condition): boolean => {
  const value = labelOf(labels, key);
  return value !== undefined && values.includes(value);
};
const exists = (labels: Labels, { key }: Condition): boolean => labelOf(labels, key) !== undefined;

const TESTS: Record<Condition["operator"], (labels: Labels, expression: Condition) => boolean> = {
  In: isIn,
  NotIn: (labels, expression) => !isIn(labels, expression),
  Exists: exists,
  DoesNotExist: (labels, expression) => !exists(labels, expression),
};

export const conditionsOf = ({ matchLabels = {}, matchExpressions = [] }: Selector): Condition[] => [
  ...Object.entries(matchLabels).map(([key, value]): Condition => ({ key, operator: "In", values: [value] })),
  ...matchExpressions,
];

/** Whether any host could meet all conditions. For each label, it tries no value, each named value and another one. */
export const isSatisfiable = (conditions: readonly Condition[]): boolean =>
  [...Map.groupBy(conditions, ({ key }) => key)].every(([key, matchExpressions]) => {
    const named = matchExpressions.flatMap(({ values = [] }) => values);
    const tried = [{}, ...[...named, `${named.join()}-`].map((value) => ({ [key]: value }))];
    return tried.some((labels) => matches({ matchExpressions }, labels));
  });
