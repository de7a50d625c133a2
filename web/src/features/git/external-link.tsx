/**
 * A link to another site. It opens a new tab, so that an open dialog keeps its input. Without an HTTP(S) URL, it
 * renders plain text.
 */
import type { ReactNode } from "react";

export const ExternalLink = ({ url, children }: { url: string | null; children: ReactNode }) =>
  url !== null && /^https?:\/\//.test(url) ? (
    <a href={url} target="_blank" rel="noreferrer">
      {children}
    </a>
  ) : (
    children
  );
