# coracle_add_deployment(TARGET [NAME name]): adds the target TARGET_deploy, which fills the folder
# deploy/NAME of the current build directory with the service's binary, and with its files for
# systemd, Docker, Kubernetes and Prometheus. docs/operate/deploy.md says how to use them.
# NAME names the binary, the unit, its user and the Kubernetes objects. By default it is the name of
# the target, in lower case and with `-` for `_`.
#
# The files are derived from those of the key-value store, so that only one set is maintained.
function(coracle_add_deployment target)
  cmake_parse_arguments(PARSE_ARGV 1 deploy "" NAME "")
  if(NOT TARGET ${target} OR DEFINED deploy_UNPARSED_ARGUMENTS OR deploy_KEYWORDS_MISSING_VALUES)
    message(FATAL_ERROR "usage: coracle_add_deployment(TARGET [NAME name]), after add_executable()")
  endif()
  if(DEFINED deploy_NAME)
    set(name "${deploy_NAME}")
  else()
    string(TOLOWER ${target} name)
    string(REPLACE _ - name ${name})
  endif()
  string(LENGTH "${name}" length)
  if(NOT name MATCHES "^[a-z]([-a-z0-9]*[a-z0-9])?$" OR length GREATER 31)
    message(FATAL_ERROR "`${name}` cannot name a user and a Kubernetes service. NAME must have at "
      "most 31 lower-case letters, digits and inner hyphens, and must begin with a letter")
  endif()

  # The functions below read `name`, `from` and `out`.
  get_filename_component(here ${CMAKE_CURRENT_FUNCTION_LIST_DIR} REALPATH)
  get_filename_component(from "${here}/../apps/deploy" ABSOLUTE)  # see coracle_package_deployment()
  set(out ${CMAKE_CURRENT_BINARY_DIR}/deploy/${name})
  add_custom_target(${target}_deploy VERBATIM
    COMMAND ${CMAKE_COMMAND} -E copy $<TARGET_FILE:${target}> ${out}/bin/${name})
  add_dependencies(${target}_deploy ${target})
  _coracle_deploy_systemd()
  _coracle_deploy_kubernetes()
  _coracle_deploy_image(${target}_deploy)
  _coracle_deploy_monitoring()
endfunction()

function(_coracle_deploy_systemd)
  _coracle_deploy_read(systemd/coracle@.service)
  _coracle_deploy_edit("Description=Coracle" "Description=${name}")
  _coracle_deploy_write(systemd/${name}@.service)

  _coracle_deploy_read(systemd/coracle.env)
  _coracle_deploy_edit("\nCORACLE_OPTIONS=[^\n]*" "\\0 --api 0.0.0.0:8101")
  _coracle_deploy_write(systemd/${name}.env)
endfunction()

function(_coracle_deploy_kubernetes)
  _coracle_deploy_read(kubernetes/coracle.yaml)
  _coracle_deploy_edit("--http, \"[^\"]*\"" "\\0, --api, \"0.0.0.0:8101\"")
  _coracle_deploy_edit("( +- ){name: rpc, ([a-zA-Z]+): 7101}" "\\0\n\\1{name: api, \\2: 8101}")
  _coracle_deploy_write(kubernetes/${name}.yaml)

  _coracle_deploy_read(kubernetes/seeds.yaml)
  _coracle_deploy_edit("hours on one core\\. " "hours on one core for the key-value store.\n# ")
  _coracle_deploy_write(kubernetes/seeds.yaml)

  foreach(script start-server await-others)
    _coracle_deploy_read(kubernetes/${script})
    # Without `env`, bash would take a service named `jobs` for its own command.
    _coracle_deploy_edit("(\n +|\\$\\()<name> " "\\1env <name> ")
    _coracle_deploy_write(kubernetes/${script})
    file(CHMOD ${out}/kubernetes/${script} PERMISSIONS
      OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
  endforeach()
endfunction()

# Only the last stage of the Dockerfile is kept. The binary is built on this machine, so the image
# must have the distribution of this machine.
function(_coracle_deploy_image target)
  cmake_host_system_information(RESULT system QUERY DISTRIB_ID)
  cmake_host_system_information(RESULT release QUERY DISTRIB_VERSION_CODENAME)
  if(NOT system MATCHES "^(debian|ubuntu)$" OR NOT release OR CMAKE_CROSSCOMPILING)
    add_custom_command(TARGET ${target} POST_BUILD VERBATIM COMMAND ${CMAKE_COMMAND} -E echo
      "${out} has no Dockerfile and no list of libraries: they need a native build on Debian or Ubuntu")
    return()
  endif()
  string(REGEX REPLACE "^debian:.*" "\\0-slim" base ${system}:${release})
  _coracle_deploy_read(Dockerfile)
  _coracle_deploy_edit(".*\nFROM [^\n]*" "# In this folder: docker build -t <name> .\nFROM ${base}")
  _coracle_deploy_edit("/<name>/build/release/apps/" "/bin/")
  _coracle_deploy_edit("/<name>/kubernetes/" "kubernetes/")
  _coracle_deploy_edit("--from=build /" "")
  _coracle_deploy_write(Dockerfile)
  add_custom_command(TARGET ${target} POST_BUILD VERBATIM
    COMMAND chmod 755 ${out}/bin/${name}  # the image runs it as another user
    COMMAND bash ${from}/libraries ${out}/bin/${name} > ${out}/libraries)
endfunction()

# All services share the alerts and the dashboard, which tell clusters apart by their jobs.
function(_coracle_deploy_monitoring)
  _coracle_deploy_read(monitoring/prometheus.yaml)
  _coracle_deploy_edit("with `<name>`" "with `coracle`")
  _coracle_deploy_edit("member.<name>" member.coracle)
  _coracle_deploy_edit("job_name: " "\\0coracle-")
  _coracle_deploy_write(monitoring/prometheus.yaml)
  foreach(shared alerts.yaml dashboard.json)
    file(CREATE_LINK ${from}/monitoring/${shared} ${out}/monitoring/${shared} SYMBOLIC COPY_ON_ERROR)
  endforeach()
endfunction()

# Sets `text` to a file of the store, with `<name>` in place of the store's name.
function(_coracle_deploy_read file)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${from}/${file})
  file(READ ${from}/${file} text)
  string(REPLACE apps/deploy/ "" text "${text}")
  string(REPLACE coracle <name> text "${text}")
  set(text "${text}" PARENT_SCOPE)
endfunction()

function(_coracle_deploy_edit pattern replacement)
  if(NOT text MATCHES "${pattern}")
    message(FATAL_ERROR "a file in ${from} must contain `${pattern}`")
  endif()
  string(REGEX REPLACE "${pattern}" "${replacement}" text "${text}")
  set(text "${text}" PARENT_SCOPE)
endfunction()

function(_coracle_deploy_write file)
  string(REPLACE <name> ${name} text "${text}")
  file(WRITE ${out}/${file} "${text}")
endfunction()
