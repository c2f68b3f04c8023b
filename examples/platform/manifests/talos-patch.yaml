# Stage land adds the firewall rule for Raft to this file. Give it to Talos after all other patches.
machine: {}
