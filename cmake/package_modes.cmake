# CPack runs this on the files before it packs them: they must be readable for everybody, whatever
# the umask of the user who builds the package.
set(read OWNER_READ GROUP_READ WORLD_READ)
file(CHMOD_RECURSE ${CPACK_TEMPORARY_DIRECTORY}
  FILE_PERMISSIONS ${read} OWNER_WRITE
  DIRECTORY_PERMISSIONS ${read} OWNER_WRITE OWNER_EXECUTE GROUP_EXECUTE WORLD_EXECUTE)
file(GLOB programs ${CPACK_TEMPORARY_DIRECTORY}/*/usr/bin/*)
foreach(program IN LISTS programs)
  file(CHMOD ${program} PERMISSIONS ${read} OWNER_WRITE OWNER_EXECUTE GROUP_EXECUTE WORLD_EXECUTE)
endforeach()
