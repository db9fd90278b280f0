package backupcmd

// restoreHelp has the two tables of docs/recovery.md.
const restoreHelp = `A cluster that has never had a zone is rebuilt. Any other restore is a rollback, and so is each one with --zone.
The first line of the output names the case. An option in the table is what that item needs.

   WHAT                           ROLLBACK             REBUILD
   records, owners and comments   return               return
   DHCP hosts, leases of owners   stay                 return
   settings of an existing zone   --with-settings      return
   missing zones                  return               return
   templates, alerts, drains      --with-settings      return
   keys, keytabs, access rules    --with-credentials   are added
   views                          --with-credentials   are replaced
   users, tokens, their rules     --with-credentials   --with-credentials
   settings of the cluster        --with-settings      --with-settings
   what the backup lacks          --exact removes it   --exact removes it

In doubt, nothing is changed. If this cluster has had zones, the backup of another one needs --with-credentials or --exact.
A backup with changes that ` + "`cluster recover`" + ` has lost needs --exact. These options then make the restore a rebuild.

A zone that needs consent is skipped. The others are restored, and the exit status is 1.

   A ZONE IS SKIPPED IF                                CONSENT
   another zone or account has its name                --force=replace
   it was private, and others could query it now       --force=exposure
   it has records for a missing view, to be omitted    --force=exposure
   it would be taken from a secondary                  --force=secondary
   the node refuses it, or a newer copy is unsaved     see the message

No option replaces the keys of a signed zone, or makes a primary zone secondary.
Every node needs the secret_file of the backup. After an interruption, repeat the command.`
