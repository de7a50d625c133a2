/** A part of a page with its heading; `aside` stands at the end of the heading's line. */
import type { ReactNode } from "react";
import css from "./section.module.css";

type Props = { id: string; title: ReactNode; aside?: ReactNode; children: ReactNode; plain?: boolean };

/** `plain`: without a surface of its own. */
export const Section = ({ id, title, aside, children, plain = false }: Props) => (
  <section id={id} aria-labelledby={`${id}-title`} className={css.section}>
    <div className={css.heading}>
      <h2 id={`${id}-title`}>{title}</h2>
      {aside}
    </div>
    <div className={plain ? undefined : css.surface}>{children}</div>
  </section>
);
