/** What a revision would change now. The revision is in the address, so that a plan can be sent to somebody. */
import { useQuery } from "@tanstack/react-query";
import type { FormEvent } from "react";
import { useSearchParams } from "react-router";
import { readPlan } from "./reads-git.ts";
import { textOf } from "../../ui/action-dialog.tsx";
import { GitPlan } from "./git-plan.tsx";
import { AsOf, Read } from "../../ui/read.tsx";
import { Section } from "../../ui/section.tsx";
import css from "./git-preview.module.css";

export function GitPreview() {
  const [params, setParams] = useSearchParams();
  const revision = params.get("revision");
  const query = useQuery(readPlan(revision));
  const submit = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const asked = textOf(new FormData(event.currentTarget), "revision");
    if (asked === revision) void query.refetch();
    else setParams({ revision: asked });
  };
  return (
    <>
      <Section id="revision" title="What would a revision change now?">
        <form className={css.form} onSubmit={submit}>
          <label>
            Branch, tag or commit
            <input
              key={revision}
              name="revision"
              defaultValue={revision ?? ""}
              maxLength={200}
              autoComplete="off"
              autoCapitalize="off"
              spellCheck={false}
              aria-describedby="revision-help"
            />
          </label>
          <button type="submit" className="primary" aria-disabled={query.isFetching}>
            {query.isFetching ? "Planning…" : "Preview"}
          </button>
          <p id="revision-help" className="muted">
            Empty: the head of the branch. Nothing is changed by a preview. Files that are not pushed yet:{" "}
            <code>myrctl plan --folder .</code>
          </p>
        </form>
      </Section>
      {revision !== null && (
        <>
          <AsOf query={query} always />
          <Read query={query} what="plan">
            {(plan) => <GitPlan plan={plan} />}
          </Read>
        </>
      )}
    </>
  );
}
