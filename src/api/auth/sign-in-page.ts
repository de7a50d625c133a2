/** The page that a browser gets when sign-in fails. It needs no script, and every value in it is escaped. */
import { capitalize } from "../../domain/plural.ts";

export type SignInProblem = {
  title: string;
  detail: string;
  code: string;
  requestId: string;
  again: string | undefined;
};

const escape = (text: string): string => text.replaceAll(/[&<>"']/g, (it) => `&#${it.charCodeAt(0)};`);

export const signInProblemPage = (it: SignInProblem): string => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="robots" content="noindex">
<title>${escape(it.title)} · Myriarch</title>
<link rel="stylesheet" href="/login/style.css">
<main>
<p class="product">Myriarch</p>
<h1>${escape(it.title)}</h1>
<p>${escape(capitalize(it.detail))}.</p>
<p>${it.again === undefined ? "" : `<a class="primary" href="${escape(it.again)}">Sign in again</a> `}<a href="/">Go to the home page</a></p>
<p class="faint">Error <code>${escape(it.code)}</code>, request <code>${escape(it.requestId)}</code></p>
</main>
</html>
`;

/** The stylesheet of the sign-in error page, with the web UI's colors and sizes. */
export const SIGN_IN_STYLE = `:root { color-scheme: light dark; --ground: #F7F8FA; --surface: #FFFFFF; --text: #14181F; --faint: #616B7C; --line: #D5DAE2; --link: #0B57C2; --primary: #0B57C2; }
@media (prefers-color-scheme: dark) { :root { --ground: #0E1116; --surface: #161B22; --text: #E8ECF2; --faint: #94A0B1; --line: #2C3540; --link: #7DB4FF; --primary: #2B66CC; } }
body { margin: 0; background: var(--ground); color: var(--text); font: 16px/24px system-ui, sans-serif; }
main { box-sizing: border-box; max-width: 640px; margin: 10vh auto 0; padding: 24px; background: var(--surface); border: 1px solid var(--line); border-radius: 4px; overflow-wrap: anywhere; }
h1 { margin: 4px 0 16px; font-size: 24px; line-height: 32px; }
p { margin: 0 0 16px; }
a { color: var(--link); display: inline-block; padding: 10px 0; margin-right: 16px; }
a.primary { background: var(--primary); color: #FFFFFF; padding: 10px 16px; border-radius: 4px; text-decoration: none; }
a:focus-visible { outline: 2px solid var(--link); outline-offset: 2px; }
.product, .faint { color: var(--faint); font-size: 14px; margin-bottom: 0; }
`;
