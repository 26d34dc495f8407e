# SPDX-License-Identifier: Apache-2.0
#
# The compiler's settings: the same warnings under gcc 12 and clang 14, hidden symbols, one CPU baseline.

set(CMAKE_C_STANDARD 17)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

# ASSERT is on in every build; NDEBUG turns off ASSERT_SLOW. No -ffast-math: results are PostgreSQL's to the bit.
# -fno-plt saves a jump and a page for each call into a shared library.
foreach(language C CXX)
  set(CMAKE_${language}_FLAGS_DEBUG "-O1 -g")
  set(CMAKE_${language}_FLAGS_OPTIMIZED "-O1")
  set(CMAKE_${language}_FLAGS_RELEASE "-O3 -g -DNDEBUG -fno-plt")
endforeach()

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM AND NOT CMAKE_C_COMPILER_LAUNCHER)
  set(CMAKE_C_COMPILER_LAUNCHER "${CCACHE_PROGRAM}")
  set(CMAKE_CXX_COMPILER_LAUNCHER "${CCACHE_PROGRAM}")
endif()

# mold links the many test programs several times faster than ld; gcc only, clang 14 looks for its own.
find_program(MOLD_PROGRAM ld.mold)
if(MOLD_PROGRAM AND NOT CMAKE_BUILD_TYPE STREQUAL "Release" AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
  add_link_options(-fuse-ld=mold)
endif()

function(dbaspot_compile target)
  target_include_directories(${target} PUBLIC "${CMAKE_SOURCE_DIR}/src" "${CMAKE_SOURCE_DIR}/include")
  target_compile_definitions(${target} PRIVATE _GNU_SOURCE DBASPOT_VERSION="${PROJECT_VERSION}")
  target_compile_options(${target} PRIVATE -Wall -Wextra -Werror -fno-strict-aliasing)
  if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
    # gcc 12 cannot follow results through a returned Status; clang and the sanitizers look instead.
    target_compile_options(${target} PRIVATE -Wno-maybe-uninitialized)
  endif()
  if(DBASPOT_FUZZ)
    # The preset clang is where warnings are looked at.
    target_compile_options(${target} PRIVATE -Wno-error)
  endif()
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
    target_compile_options(${target} PRIVATE -march=x86-64-v2)
  else()
    # Fused multiply-add and an unsigned char would make results differ from those on x86-64.
    target_compile_options(${target} PRIVATE -ffp-contract=off -fsigned-char)
  endif()
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64|arm64")
    target_compile_options(${target} PRIVATE -march=armv8-a+crc)
  endif()
endfunction()

if(DBASPOT_PORTABLE)
  add_compile_options(-g0 "-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=" "-isystem${DBASPOT_PORTABLE_PREFIX}/include")
endif()
if(DBASPOT_PROFILE STREQUAL "generate")
  add_compile_options(-fprofile-generate -g0 -w)
  add_link_options(-fprofile-generate)
elseif(DBASPOT_PROFILE STREQUAL "use")
  # Threads race for the counters. What the training does not reach is optimized as usual, and not for size.
  # Counts of rows dwarf those of statements, so nearly all that ran must count as hot.
  set(profile_options -fprofile-use -fprofile-correction -fprofile-partial-training --param=hot-bb-count-ws-permille=999
      -flto=auto -g1 -w)
  add_compile_options(${profile_options})
  add_link_options(${profile_options})
endif()
if(DBASPOT_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
if(DBASPOT_SANITIZE)
  add_compile_options(-fsanitize=${DBASPOT_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${DBASPOT_SANITIZE})
  # Reports need only line tables; tracking variables through instrumented code slows compiling and linking.
  add_compile_options(-g1)
  # Relocating the sanitizers' tables would take half of a program's start, and the tests start thousands.
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
  if(CMAKE_C_COMPILER_ID STREQUAL "GNU")
    # Instrumentation confuses gcc's flow analysis; the other presets keep these warnings.
    add_compile_options(-Wno-maybe-uninitialized -Wno-stringop-overflow -Wno-tsan)
  endif()
endif()
