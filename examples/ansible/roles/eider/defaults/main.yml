# The directory created by `eider cluster init`, on the control node.
eider_files: prod
# The package to install, also on the control node.
eider_package: eider.deb
# The directory with eider.json for `eider sync` (docs/git.md), on the control node. Empty: no sync.
eider_declared: ""
# The value of --force for that command, such as exposure.
eider_sync_force: ""
