// The issuers of sign-in as the configuration writes them, and the values that the manual's recipes start from.
import type { Change } from "./config";

export interface Rule {
  claim?: string;
  value?: string;
  role?: string;
  teams?: string[];
  workspaces?: string[];
  key?: string;
  team?: string;
  personal_keys?: number;
}

export interface Issuer {
  issuer: string;
  audience?: string | string[];
  client_id?: string;
  client_secret?: string | null; // a placeholder, or a variable
  user_claim?: string;
  user_prefix?: string;
  replaces?: string;
  name_claim?: string;
  scopes?: string[];
  mcp_scopes?: string[];
  scim?: { token?: string | null; id_from?: string } | null;
  roles?: Rule[] | null;
  keys?: Rule[] | null;
}

/** What a recipe leaves for its reader to fill in. */
export const BLANK = /<[A-Z-]+>/;

const rulesOn = (claim: string, value: string) => ({
  roles: [{ claim, value, role: "admin" }],
  keys: [{ claim, value }],
});

export const RECIPES: Record<string, { about: string; values: Partial<Issuer> }> = {
  Keycloak: {
    about:
      "Make a public client. Give its tokens the audience tollgate, and the claim groups. A group is its path. " +
      "The address is a person's id, so let only admins edit it, and keep self-registration off.",
    values: {
      issuer: "https://<HOST>/realms/<REALM>",
      audience: ["tollgate"],
      client_id: "tollgate-dashboard",
      user_claim: "email",
      name_claim: "email",
      mcp_scopes: ["tollgate", "email"],
      ...rulesOn("groups", "/<GROUP>"),
    },
  },
  "Entra ID": {
    about: "Register a single-page application with version 2 tokens, the scope use, and app roles.",
    values: {
      issuer: "https://login.microsoftonline.com/<TENANT-ID>/v2.0",
      audience: ["<CLIENT-ID>"],
      client_id: "<CLIENT-ID>",
      user_claim: "oid",
      name_claim: "preferred_username",
      scopes: ["openid", "profile", "offline_access", "api://<CLIENT-ID>/use"],
      ...rulesOn("roles", "<APP-ROLE>"),
    },
  },
  Okta: {
    about: "Make a single-page application, and give the authorization server's access tokens the claim groups.",
    values: {
      issuer: "https://<ORG>.okta.com/oauth2/default",
      audience: ["api://default"],
      client_id: "<CLIENT-ID>",
      user_claim: "uid",
      name_claim: "sub",
      ...rulesOn("groups", "<GROUP>"),
    },
  },
  Google: {
    about: "Make a client of the type Web application, and give its secret. Tokens have no groups.",
    values: {
      issuer: "https://accounts.google.com",
      audience: ["<CLIENT-ID>"],
      client_id: "<CLIENT-ID>",
      user_claim: "email",
      name_claim: "email",
      roles: [{ claim: "sub", value: "<USER-ID>", role: "admin" }],
      keys: [{ claim: "hd", value: "<DOMAIN>" }],
    },
  },
  Cognito: {
    about: "Give the user pool a domain, and make an app client without a secret.",
    values: {
      issuer: "https://cognito-idp.<REGION>.amazonaws.com/<POOL-ID>",
      audience: ["<CLIENT-ID>"],
      client_id: "<CLIENT-ID>",
      name_claim: "email",
      ...rulesOn("cognito:groups", "<GROUP>"),
    },
  },
  Other: { about: "Register the dashboard as a public client with PKCE.", values: {} },
};

export const ISSUERS_PATH = ["identity", "issuers"];

/** People's names depend on how many issuers there are. Written prefixes keep them, and so their spend and budgets. */
export const keepPrefixes = (issuers: Issuer[]) =>
  issuers.flatMap(({ issuer, user_prefix }, index): Change[] =>
    user_prefix == null
      ? [
          {
            op: "set",
            path: [...ISSUERS_PATH, String(index), "user_prefix"],
            value: issuers.length > 1 ? `${issuer}#` : "",
          },
        ]
      : [],
  );
