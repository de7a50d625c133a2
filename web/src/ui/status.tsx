/** A state as an icon and a label. The color only repeats them. */
import type { ReactElement } from "react";
import { labelOf } from "../format/labels.ts";
import { statusOf, type Shape, type Status } from "../format/status.ts";
import css from "./styles/status.module.css";

/** SVG shapes for a 16×16 view box, drawn in the current text color. */
const SHAPES: Record<Shape, ReactElement> = {
  check: (
    <>
      <circle cx="8" cy="8" r="7" fill="currentColor" />
      <path d="M4.6 8.3l2.3 2.3 4.6-5" className={css.inner} />
    </>
  ),
  play: <path d="M3 1.8l11 6.2-11 6.2z" fill="currentColor" />,
  clock: (
    <>
      <circle cx="8" cy="8" r="6.2" className={css.outer} />
      <path d="M8 4.2V8l2.6 1.8" className={css.outer} />
    </>
  ),
  bang: (
    <>
      <rect x="1" y="1" width="14" height="14" rx="2" fill="currentColor" />
      <path d="M8 4v4.6M8 11.2v.6" className={css.inner} />
    </>
  ),
  triangle: (
    <>
      <path d="M8 .8l7.8 14H.2z" fill="currentColor" />
      <path d="M8 6v3.4M8 12v.4" className={css.inner} />
    </>
  ),
  square: <rect x="2" y="2" width="12" height="12" rx="1" fill="currentColor" />,
  cross: (
    <>
      <path d="M5.1 1h5.8L15 5.1v5.8L10.9 15H5.1L1 10.9V5.1z" fill="currentColor" />
      <path d="M5.4 5.4l5.2 5.2M10.6 5.4l-5.2 5.2" className={css.inner} />
    </>
  ),
  undo: <path d="M2 6.5h8a3.7 3.7 0 010 7.4H6M5.4 2.6L1.8 6.5l3.6 3.9" className={css.outer} />,
  ring: <circle cx="8" cy="8" r="5.6" className={css.outer} />,
  dash: <path d="M2.5 8h11" className={css.outer} />,
  unknown: <path d="M5 5.6C5 3.7 6.4 2.6 8 2.6s3 1.1 3 2.9c0 2.3-3 2.3-3 4.6M8 12.6v.8" className={css.outer} />,
};

export const StatusIcon = ({ shape }: { shape: Shape }) => (
  <svg className={css.icon} viewBox="0 0 16 16" aria-hidden="true" focusable="false">
    {SHAPES[shape]}
  </svg>
);

/** `label` replaces the state's standard label. */
export function Badge({
  state,
  label = labelOf(state),
  look = statusOf(state),
}: {
  state: string;
  label?: string;
  look?: Status;
}) {
  const { shape, tone } = look;
  return (
    <span className={css.badge} data-tone={tone}>
      <StatusIcon shape={shape} />
      {label}
    </span>
  );
}
