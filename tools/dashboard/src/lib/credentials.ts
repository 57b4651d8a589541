// The types of a provider's credential, and the fields of each.
import type { CredentialEntry } from "./config";
import { type Edits, type Field, grouped } from "./fields";

const secret = (path: string, label: string, more?: Partial<Field>): Field => ({
  path,
  label,
  kind: "secret",
  required: true,
  hint: "It is stored encrypted, and never shown again.",
  ...more,
});

export const API_KEY = secret("api_key", "API key", { wide: true });

const identity = (name: string, label: string, more?: Partial<Field>): Field => ({
  path: `identity.${name}`,
  label,
  ...more,
});
const seldom = (...fields: Field[]) =>
  grouped("More settings of the identity", [...fields, identity("ca", "CA file", { placeholder: "The system's" })]);

const METADATA = identity("metadata", "Use the role of the machine or pod (metadata service)", { kind: "flag" });
const SCOPE = identity("scope", "Scope");
const TOKEN_FILE = identity("token_file", "Workload's token file");
const FROM_HOST = "What you leave empty comes from the SDK's variables and files on the gateway's host.";

interface Type {
  label: string;
  hint?: string;
  fields: Field[];
}

/** Those of an identity are named after its source. */
const TYPES = {
  api_key: { label: "API key", fields: [API_KEY] },
  api_key_file: {
    label: "File with the key",
    hint: "The file is on the gateway's host, and is read again when it changes.",
    fields: [{ path: "api_key_file", label: "Path of the file", required: true, wide: true }],
  },
  from_caller: {
    label: "Each client's own",
    hint: "A client sends its own credential, and its virtual key in X-Gateway-Key. It pays the provider itself.",
    fields: [],
  },
  access_key_id: {
    label: "AWS access keys",
    fields: [
      secret("access_key_id", "Access key id", { hint: undefined }),
      secret("secret_access_key", "Secret access key"),
      secret("session_token", "Session token", { required: false, hint: "Only for temporary keys" }),
    ],
  },
  aws: {
    label: "AWS identity",
    hint: FROM_HOST,
    fields: [
      identity("role_arn", "Role to assume (ARN)", { wide: true }),
      METADATA,
      ...seldom(
        identity("profile", "Profile"),
        TOKEN_FILE,
        identity("external_id", "External id"),
        identity("session_name", "Session name", { placeholder: "tollgate" }),
      ),
    ],
  },
  azure: {
    label: "Azure identity (Entra ID)",
    hint: FROM_HOST,
    fields: [
      identity("tenant_id", "Tenant id"),
      identity("client_id", "Client id"),
      secret("identity.client_secret", "Client secret", { required: false }),
      METADATA,
      ...seldom(TOKEN_FILE, SCOPE),
    ],
  },
  google: {
    label: "Google identity",
    hint: FROM_HOST,
    fields: [
      secret("identity.credentials_json", "Service account's key (JSON)", { required: false, wide: true }),
      METADATA,
      ...seldom(identity("credentials_file", "Credentials file"), SCOPE),
    ],
  },
  oauth2: {
    label: "OAuth 2 client",
    fields: [
      identity("token_url", "Token URL", { required: true, wide: true }),
      identity("client_id", "Client id", { required: true }),
      secret("identity.client_secret", "Client secret"),
      SCOPE,
      ...seldom(
        identity("audience", "Audience"),
        identity("basic_auth", "Send the id and the secret as basic authentication", { kind: "flag" }),
      ),
    ],
  },
} satisfies Record<string, Type>;

type TypeName = keyof typeof TYPES;

const SOURCES: TypeName[] = ["aws", "azure", "google", "oauth2"];
const USUAL: TypeName[] = ["api_key", "api_key_file", "oauth2", "azure", "google"];
const AT_AWS: TypeName[] = ["api_key", "access_key_id", "aws", "api_key_file"];
/** The first is the default. A fixed token would last Vertex only an hour. */
const TYPES_OF_KIND: Record<string, TypeName[]> = {
  azure: ["api_key", "azure", "api_key_file", "oauth2"],
  bedrock: AT_AWS,
  bedrock_mantle: AT_AWS,
  anthropic_aws: AT_AWS,
  vertex: ["google", "api_key_file"],
};

/** Its credential has a region, which the routes of Setup do not take. */
export const isAtAws = (kind?: string) => TYPES_OF_KIND[kind ?? ""] === AT_AWS;

const regionFields = (kind?: string): Field[] =>
  isAtAws(kind) ? [{ path: "region", label: "AWS region", hint: "Such as eu-west-1" }] : [];

/** The form of a new credential. `choice` picks the type, and `source` is set for an identity. */
export function newCredential(kind: string | undefined, edits: Edits) {
  const offered: TypeName[] = [...(TYPES_OF_KIND[kind ?? ""] ?? USUAL), "from_caller"];
  const name = offered.find((each) => each === edits.type) ?? offered[0] ?? "api_key";
  const { hint, fields }: Type = TYPES[name];
  const choices = offered.map((each): [string, string] => [each, TYPES[each].label]);
  const choice: Field = { path: "type", label: "Credential", kind: "select", choices, hint, wide: true };
  const source = SOURCES.includes(name) ? name : undefined;
  const fromCaller = name === "from_caller" || undefined;
  return { isKey: name === "api_key", fromCaller, choice, fields: [...fields, ...regionFields(kind)], source };
}

export function typeOf(credential: CredentialEntry): Type {
  if (credential.from_caller) return TYPES.from_caller;
  const name = credential.identity?.source ?? ["api_key_file", "access_key_id"].find((each) => each in credential);
  return Object.entries(TYPES).find(([each]) => each === name)?.[1] ?? TYPES.api_key;
}

/** The fields of a stored credential. A secret can only be replaced. */
export const storedFields = (kind: string | undefined, credential: CredentialEntry) =>
  [...typeOf(credential).fields, ...regionFields(kind)].map((field): Field => {
    const label = `New ${field.label.replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase())}`;
    return field.kind === "secret" ? { ...field, label, required: false, placeholder: "Unchanged" } : field;
  });
