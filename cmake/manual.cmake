# SPDX-License-Identifier: Apache-2.0
#
# Installs the manual with all that it links to. The list is made at the installation, so a new page needs no new configuration.
set(DBASPOT_DOC_DIR "${CMAKE_INSTALL_DATADIR}/doc/dbaspot")
install(CODE "
  execute_process(COMMAND \"${CMAKE_SOURCE_DIR}/tools/manual.py\" files
    OUTPUT_VARIABLE files OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE \"\\n\" \";\" files \"\${files}\")
  foreach(file IN LISTS files)
    get_filename_component(folder \"\${file}\" DIRECTORY)
    file(INSTALL \"${CMAKE_SOURCE_DIR}/\${file}\" DESTINATION \"\${CMAKE_INSTALL_PREFIX}/${DBASPOT_DOC_DIR}/\${folder}\"
      USE_SOURCE_PERMISSIONS MESSAGE_NEVER)
  endforeach()")
