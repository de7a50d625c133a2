/** The head of each page: where it is, its name as `h1`, the tab's title. After a navigation the name has the focus. */
import { useEffect, useRef, type ReactNode } from "react";
import { Link, useLocation } from "react-router";
import css from "./page-head.module.css";

type Crumb = { to: string; name: string };
/** `tab`: what the browser's tab says before "· Myriarch". `children` stand beside the name. */
type Props = { crumbs?: Crumb[]; name: string; tab?: string; children?: ReactNode };

let firstPage = true;

export function PageHead({ crumbs = [], name, tab = name, children }: Props) {
  const heading = useRef<HTMLHeadingElement>(null);
  const { pathname } = useLocation();
  useEffect(() => {
    document.title = `${tab} · Myriarch`;
  }, [tab]);
  useEffect(() => {
    // Where a person came in, the browser's own focus is right; later nobody else tells a screen reader of the new page.
    if (!firstPage) heading.current?.focus({ preventScroll: true });
    firstPage = false;
  }, [pathname]);
  return (
    <div className={css.head}>
      {crumbs.length > 0 && (
        <nav aria-label="Breadcrumb" className={css.crumbs}>
          {crumbs.map(({ to, name: title }) => (
            <span key={to}>
              <Link to={to}>{title}</Link> <span aria-hidden="true">/</span>
            </span>
          ))}
        </nav>
      )}
      <h1 ref={heading} tabIndex={-1}>
        {name}
      </h1>
      {children}
    </div>
  );
}
