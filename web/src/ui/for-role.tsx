/** What only some roles may read: the others are told so, and nothing is asked for in vain. */
import type { ReactNode } from "react";
import { useMe } from "../app/me.ts";

/** `call` changes what is read here, and needs the same role. */
export function ForRole({ call, what, children }: { call: string; what: string; children: ReactNode }) {
  const { role, may } = useMe();
  const permission = may[call];
  if (permission === undefined || permission.allowed) return children;
  return (
    <p className="none">
      Your role is {role}; {what} needs {permission.need}, which an admin can give you.
    </p>
  );
}
