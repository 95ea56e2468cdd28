// A member's label: its name, and its role and term in shape, colour and words.
import type { JSX } from "preact";
import type { TraceRole } from "../../src/lab/trace/index.ts";
import { termColour } from "./term-colour.ts";

export interface MemberLabelProps {
  readonly name: string;
  readonly role: TraceRole | undefined;
  readonly term: number | undefined;
  /** Abbreviates the role for narrow screens, as in "follows t3". */
  readonly isShort?: boolean;
}

export function MemberLabel({ name, role, term, isShort = false }: MemberLabelProps): JSX.Element {
  return (
    <div class="member" data-role={role} data-colour={termColour(term)}>
      <RoleIcon role={role} />
      <div>
        <div class="name">{name}</div>
        <div class="part">{isShort ? shortRoleText(role, term) : roleText(role, term)}</div>
      </div>
    </div>
  );
}

/** Formats a role, such as "leads term 3", "follower, term 3" or "down". */
function roleText(role: TraceRole | undefined, term: number | undefined): string {
  const inTerm = term === undefined ? "" : `, term ${term}`;
  switch (role) {
    case undefined:
      return term === undefined ? "role unknown" : `term ${term}`;
    case "leader":
      return term === undefined ? "leads" : `leads term ${term}`;
    case "dead":
      return "down";
    case "pre-candidate":
      return `pre-vote${inTerm}`;
    default:
      return `${role}${inTerm}`;
  }
}

function shortRoleText(role: TraceRole | undefined, term: number | undefined): string {
  if (role === "follower" && term !== undefined) return `follows t${term}`;
  return roleText(role, term).replace(", term ", " t");
}

/**
 * Filled: leader. Half: candidate. Quarter: pre-candidate. Ring: follower. Dashed: learner. Cross: down. Bars: paused.
 */
function RoleIcon({ role }: { readonly role: TraceRole | undefined }): JSX.Element {
  const ring = <circle cx="7" cy="7" r="5.5" fill="none" stroke="currentColor" stroke-width="2" />;
  return (
    <svg width="14" height="14" viewBox="0 0 14 14" aria-hidden="true">
      {role === "leader" && <circle cx="7" cy="7" r="6.5" fill="currentColor" />}
      {(role === "follower" || role === undefined) && ring}
      {role === "candidate" && [ring, <path key="half" d="M7 1.5a5.5 5.5 0 0 0 0 11z" fill="currentColor" />]}
      {role === "pre-candidate" && [ring, <path key="quarter" d="M7 7V1.5A5.5 5.5 0 0 0 1.5 7z" fill="currentColor" />]}
      {role === "learner" && (
        <circle cx="7" cy="7" r="5.5" fill="none" stroke="currentColor" stroke-width="2" stroke-dasharray="3 2" />
      )}
      {role === "dead" && <path d="M2 2l10 10M12 2L2 12" stroke="currentColor" stroke-width="2" />}
      {role === "paused" && <path d="M4.5 2v10M9.5 2v10" stroke="currentColor" stroke-width="2.5" />}
    </svg>
  );
}
