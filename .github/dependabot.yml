version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # A release that was compromised is usually withdrawn within days.
    cooldown:
      default-days: 7
    groups:
      # An update of these also needs the plugins' versions in rehearsal/tools/toolList.ts.
      pulumi:
        patterns: ["@pulumi/*"]
      production:
        dependency-type: production
        update-types: [minor, patch]
      development:
        dependency-type: development
        update-types: [minor, patch]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]
