# The permissions in OpenBao of the token that the program uses. Only the config key harden.shares needs a root token instead.
# Set BAO_ADDR, BAO_TOKEN and, with a private CA, BAO_CACERT. Then run:
#
#   bao policy write raft-migration docs/openbao-policy.hcl
#   bao token create -orphan -no-default-policy -policy=raft-migration -period=72h -field=token
#
# The program compares the content before and after the move, so this token can read every secret. Revoke it after the move.
# The token also works with the policy "default", but OpenBao parses that policy for every request, which slows down the comparisons.

# Reads all content in every namespace. Without "sudo" OpenBao shows neither leases, tokens and audit devices nor settings.
# OpenBao 2.6 shows workflows in folders only with "scan", which is a recursive "list".
path "*" {
  capabilities = ["read", "list", "scan", "sudo"]
}

# The gate asks what the token may do.
path "sys/capabilities-self" {
  capabilities = ["update"]
}

# The token's owner can renew and revoke it.
path "auth/token/renew-self" {
  capabilities = ["update"]
}
path "auth/token/revoke-self" {
  capabilities = ["update"]
}

# A follower gets its vote only after it has stayed up, and one that fails is taken out again.
path "sys/storage/raft/demote" {
  capabilities = ["update"]
}
path "sys/storage/raft/promote" {
  capabilities = ["update"]
}
path "sys/storage/raft/remove-peer" {
  capabilities = ["update"]
}

# Another server is made the leader before the leader is restarted, and in the drill of stage verify.
path "sys/step-down" {
  capabilities = ["update", "sudo"]
}

# Stage harden makes a new encryption key, since the old unseal key opens the old one in each older backup.
path "sys/rotate" {
  capabilities = ["update", "sudo"]
}

# From OpenBao 2.6 on, "bao operator generate-root" needs a token as well as the key shares or recovery keys. Stage harden
# revokes the root token only if this one may make another.
path "sys/generate-root-token/*" {
  capabilities = ["read", "update", "delete"]
}

# No copy can keep the issuer of identity tokens, so the cutover and a rollback write it again. These rules cover the root
# namespace and three levels of child namespaces. "version" keeps a KV secret that happens to have such a path readable.
path "identity/oidc/config" {
  capabilities = ["read", "update"]
  allowed_parameters = { issuer = [] }
}
path "+/identity/oidc/config" {
  capabilities = ["read", "update"]
  allowed_parameters = { issuer = [], version = [] }
}
path "+/+/identity/oidc/config" {
  capabilities = ["read", "update"]
  allowed_parameters = { issuer = [], version = [] }
}
path "+/+/+/identity/oidc/config" {
  capabilities = ["read", "update"]
  allowed_parameters = { issuer = [], version = [] }
}

# On Raft, a KV v2 mount loses its secrets if its very first write fails. So the cutover writes this one secret to each unused
# mount, and deletes it again. These rules cover a mount whose path, with its namespace, has up to four segments.
path "+/data/openbao-raft-migration-first-write" {
  capabilities = ["create", "read"]
  allowed_parameters = { data = [], options = [], version = [] }
}
path "+/metadata/openbao-raft-migration-first-write" {
  capabilities = ["read", "delete"]
}
path "+/+/data/openbao-raft-migration-first-write" {
  capabilities = ["create", "read"]
  allowed_parameters = { data = [], options = [], version = [] }
}
path "+/+/metadata/openbao-raft-migration-first-write" {
  capabilities = ["read", "delete"]
}
path "+/+/+/data/openbao-raft-migration-first-write" {
  capabilities = ["create", "read"]
  allowed_parameters = { data = [], options = [], version = [] }
}
path "+/+/+/metadata/openbao-raft-migration-first-write" {
  capabilities = ["read", "delete"]
}
path "+/+/+/+/data/openbao-raft-migration-first-write" {
  capabilities = ["create", "read"]
  allowed_parameters = { data = [], options = [], version = [] }
}
path "+/+/+/+/metadata/openbao-raft-migration-first-write" {
  capabilities = ["read", "delete"]
}

# The rules for sys/seal and sys/raw are used on test servers, never on the real server.
path "sys/seal" {
  capabilities = ["update", "sudo"]
}

# The trial tests whether a storage entry can be decrypted, with a write that OpenBao always rejects. Keep this rule without
# "read": it overrides the rule for "*", with which the token could read the unseal key and every private key there.
path "sys/raw/*" {
  capabilities = ["create", "update", "list", "sudo"]
  required_parameters = ["compression_type"]
  allowed_parameters = { compression_type = ["invalid"] }
}

# The trial and a rollback rewrite the mount tables, whose format differs between file storage and Raft.
path "sys/raw/core/mounts*" {
  capabilities = ["create", "read", "update", "delete", "list", "sudo"]
}
path "sys/raw/core/auth*" {
  capabilities = ["create", "read", "update", "delete", "list", "sudo"]
}
path "sys/raw/core/local-mounts*" {
  capabilities = ["create", "read", "update", "delete", "list", "sudo"]
}
path "sys/raw/core/local-auth*" {
  capabilities = ["create", "read", "update", "delete", "list", "sudo"]
}
path "sys/raw/namespaces/+/core/mounts*" {
  capabilities = ["create", "read", "update", "delete", "list", "sudo"]
}
path "sys/raw/namespaces/+/core/auth*" {
  capabilities = ["create", "read", "update", "delete", "list", "sudo"]
}
path "sys/raw/namespaces/+/core/local-mounts*" {
  capabilities = ["create", "read", "update", "delete", "list", "sudo"]
}
path "sys/raw/namespaces/+/core/local-auth*" {
  capabilities = ["create", "read", "update", "delete", "list", "sudo"]
}

# One pair for each mount of type transit, to prove that its keys still decrypt. Without it that is not compared.
path "transit/datakey/wrapped/*" {
  capabilities = ["update"]
}
path "transit/decrypt/*" {
  capabilities = ["update"]
}

# If a server runs on Raft with the cache, this request stores a transit key that may be only in its memory. It would also bring
# back a soft-deleted key, which the program never does. These rules cover a mount whose path has up to four segments.
# Keep allowed_parameters: "+" also matches sys/mounts and sys/policies/acl, which accept no write without other parameters.
path "+/keys/+/soft-delete-restore" {
  capabilities = ["read", "update"]
  allowed_parameters = { version = [] }
}
path "+/+/keys/+/soft-delete-restore" {
  capabilities = ["read", "update"]
  allowed_parameters = { version = [] }
}
path "+/+/+/keys/+/soft-delete-restore" {
  capabilities = ["read", "update"]
  allowed_parameters = { version = [] }
}
path "+/+/+/+/keys/+/soft-delete-restore" {
  capabilities = ["read", "update"]
  allowed_parameters = { version = [] }
}
