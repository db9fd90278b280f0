# The directory created by `eider cluster init`, on the control node.
eider_files: prod
# The package to install, also on the control node.
eider_package: eider.deb
