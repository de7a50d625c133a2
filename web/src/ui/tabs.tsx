/** Parts of one object, each with an address: links, so that Back works. `""` is the first, at the object's own address. */
import { NavLink } from "react-router";
import css from "./fleet.module.css";

export const Tabs = ({
  label,
  base,
  tabs,
}: {
  label: string;
  base: string;
  tabs: readonly (readonly [string, string])[];
}) => (
  <nav aria-label={label} className={css.tabs}>
    {tabs.map(([path, title]) => (
      <NavLink key={path} to={path === "" ? base : `${base}/${path}`} end preventScrollReset>
        {title}
      </NavLink>
    ))}
  </nav>
);
