# Finds the programs in $STAGE, where Debian packages are unpacked instead of installed.
export PATH=$STAGE/bin:$STAGE/debian/usr/bin:$STAGE/debian/usr/sbin:$STAGE/debian/bin:$PATH
export LD_LIBRARY_PATH=$STAGE/debian/usr/lib/$HOSTTYPE-linux-gnu:$STAGE/debian/lib/$HOSTTYPE-linux-gnu
export GIT_EXEC_PATH=$STAGE/debian/usr/lib/git-core
