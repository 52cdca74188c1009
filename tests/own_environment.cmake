# ctest reads this before it runs a test. These variables belong to the user's own cluster.
unset(ENV{CORACLE_SERVERS})
unset(ENV{CORACLE_TLS})
