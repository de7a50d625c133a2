/** Tokens, browser sessions and client certificates. A new secret exists only in this page's state. */
import { useState, type ReactNode } from "react";
import { useParams } from "react-router";
import { AddHostButton } from "../enroll/add-host.tsx";
import { CertificateLimits } from "./certificate-limits.tsx";
import { EnrollmentFiles } from "./enrollment-files.tsx";
import { ForRole } from "../../ui/for-role.tsx";
import { NewTokenBox } from "./new-token.tsx";
import { PageHead } from "../../ui/page-head.tsx";
import { Certificates, Sessions } from "./session-list.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { ApiTokens, EnrollmentTokens } from "./token-lists.tsx";
import type { NewToken, OnCreated } from "./token-actions.tsx";
import { NotFound } from "../../app/error-pages.tsx";

const TABS = [
  ["", "API tokens"],
  ["enrollment", "Enrollment tokens"],
  ["sessions", "Sessions"],
  ["certificates", "Client certificates"],
] as const;
type Tab = (typeof TABS)[number][0];
const isTab = (text: string): text is Tab => TABS.some(([path]) => path === text);

export function Tokens() {
  const { tab = "" } = useParams();
  const [created, setCreated] = useState<NewToken>();
  if (!isTab(tab)) return <NotFound />;
  return (
    <>
      <PageHead name="Tokens" actions={tab === "enrollment" && <AddHostButton />} />
      {created !== undefined && <NewTokenBox created={created} onSaved={() => setCreated(undefined)} />}
      <Tabs label="Credential types" base="/tokens" tabs={TABS} />
      {PANELS[tab](created, setCreated)}
    </>
  );
}

const PANELS: Record<Tab, (created: NewToken | undefined, onCreated: OnCreated) => ReactNode> = {
  "": (_, onCreated) => (
    <ForRole call="POST /tokens/api" what="managing API tokens">
      <ApiTokens onCreated={onCreated} />
    </ForRole>
  ),
  enrollment: (created, onCreated) => (
    <>
      <ForRole call="POST /tokens/enrollment" what="managing enrollment tokens">
        <EnrollmentTokens onCreated={onCreated} />
      </ForRole>
      <EnrollmentFiles token={created?.kind === "enrollment token" ? created.token : undefined} />
    </>
  ),
  sessions: () => (
    <ForRole call="DELETE /sessions/{id}" what="managing sessions">
      <Sessions />
    </ForRole>
  ),
  certificates: () => (
    <ForRole call="POST /tokens/certificates" what="managing client certificates">
      <CertificateLimits />
      <Certificates />
    </ForRole>
  ),
};
