package backupcmd

// restoreHelp has the two tables of docs/recovery.md.
const restoreHelp = `A cluster that has never had a zone is rebuilt. Any other restore is a rollback, and so is each one with --zone.
The first line of the output names the case.

   WHAT                                    ROLLBACK                     REBUILD
   records, owners and comments            return                       return
   DHCP hosts and leases with an owner     stay                         return
   settings of an existing zone            with --with-settings         return
   a missing zone                          returns                      returns
   templates, alert targets, drains        with --with-settings         return
   TSIG keys, keytabs, access rules        with --with-credentials      missing ones are added
   views                                   with --with-credentials      are replaced
   users, tokens and their rules           with --with-credentials      with --with-credentials
   settings of the cluster                 with --with-settings         with --with-settings
   what the backup lacks                   stays, unless --exact        stays, unless --exact

In doubt, nothing is changed. If this cluster has had zones, the backup of another one needs --with-credentials or --exact.
A backup with changes that ` + "`cluster recover`" + ` has lost needs --exact. These options then make the restore a rebuild.

A zone that needs consent is skipped. The others are restored, and the exit status is 1.

   A ZONE IS SKIPPED IF                                          CONSENT
   another zone or account has its name                          --force=replace
   it was private, and others could query it now                 --force=exposure
   it has records for a view that the cluster lacks              --force=exposure omits them
   its settings would take it from a secondary                   --force=secondary
   the node refuses it, or a newer copy cannot be saved          see the message

No option replaces the keys of a signed zone, or makes a primary zone secondary.
Every node needs the secret_file of the backup. After an interruption, repeat the command.`
