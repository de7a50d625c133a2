-- How the sender of a control had signed in, and whether the server asked for OIDC then: {isOidc, isOidcRequired}.
alter table control_requests add column sign_in jsonb;
