# SPDX-License-Identifier: Apache-2.0
#
# A script that writes OUTPUT, a C file with a digest of the sources under ROOT (see src/cluster/protocol.h).
file(GLOB_RECURSE sources RELATIVE "${ROOT}" "${ROOT}/*.c" "${ROOT}/*.h" "${ROOT}/*.def")
list(FILTER sources EXCLUDE REGEX "_(test|fuzz)\\.c$")
set(all "")
foreach(source ${sources})
  file(MD5 "${ROOT}/${source}" digest)
  string(APPEND all "${digest}")
endforeach()
string(SHA256 digest "${all}")
string(SUBSTRING "${digest}" 0 16 digest)
file(CONFIGURE OUTPUT "${OUTPUT}"
  CONTENT "#include \"cluster/protocol.h\"\n\nconst uint64_t program_digest = UINT64_C(0x${digest});\n")
