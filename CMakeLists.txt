cmake_minimum_required(VERSION 3.25)
project(p2p_admin VERSION 2.0.0 LANGUAGES CXX)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13)
  message(FATAL_ERROR "g++ before 13 destroys some temporaries of a co_await expression twice; "
                      "use clang++-19 (cmake --preset release, or -DCMAKE_CXX_COMPILER=clang++-19)")
endif()
if(NOT PROJECT_IS_TOP_LEVEL)   # FetchContent in another project: it wants the SDK for services
  add_subdirectory(sdk/cpp)
  return()
endif()
include(CTest)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
find_program(CCACHE ccache)
if(CCACHE)   # it caches what uses a precompiled header only when told that __TIME__ and the like do not matter there
  set(cached CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1 ${CCACHE})   # DEPEND saves a run of the preprocessor
endif()
set(CMAKE_CXX_COMPILER_LAUNCHER env GLIBC_TUNABLES=glibc.malloc.hugetlb=1 ${cached})   # huge pages speed the compiler up
option(P2P_QUICK "as the release, but mostly without optimisation: for the demo and the tests" OFF)
if(P2P_RELEASE)   # assertions and debug information name files as src/..., wherever they were compiled
  add_compile_options("-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=")
  # Debian's hardening flags, as dpkg-buildflags gives them with hardening=+all. clang makes PIE programs by default.
  add_compile_options(-fstack-protector-strong -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -Wformat -Werror=format-security)
  add_link_options(LINKER:-z,relro,-z,now)
endif()
if(P2P_RELEASE AND NOT P2P_QUICK)
  add_compile_options(-ffunction-sections)   # so that the linker can drop, merge and order single functions
endif()
if(P2P_PORTABLE)   # after the flags, which also apply to the libraries that it compiles
  include(packaging/portable/libraries.cmake)
endif()
find_package(Threads REQUIRED)
find_package(OpenSSL 3 REQUIRED)
include(cmake/JsonLibraries.cmake)
if(BUILD_TESTING)
  find_package(GTest REQUIRED)
endif()

option(P2P_FUZZ "build tests/fuzz with libFuzzer" OFF)

add_library(p2p_options INTERFACE)
target_compile_options(p2p_options INTERFACE
  -Wall -Wextra -Wpedantic -Wconversion -Wnon-virtual-dtor -Woverloaded-virtual
  -Wold-style-cast -Wcast-align -Wformat=2 -Wimplicit-fallthrough -Wextra-semi -Wunused
  "$<$<CXX_COMPILER_ID:Clang>:-Wthread-safety;-Wrange-loop-analysis;-Wcomma>" -Wsuggest-override)
if(NOT CMAKE_UNITY_BUILD)   # in a batch a local variable may have the name of another file's function
  target_compile_options(p2p_options INTERFACE -Wshadow)
endif()

include(cmake/P2PFolder.cmake)
include(cmake/EmbedText.cmake)
include(cmake/EmbedAssets.cmake)
include(cmake/LongTest.cmake)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

# libp2psdk.so (Value, Error, Task) lies below base; every folder may include <p2p/...>.
add_subdirectory(sdk/cpp)
target_link_libraries(p2p_options INTERFACE p2psdk)
target_compile_options(p2psdk PRIVATE ${P2P_HOT_FLAGS})

string(JSON last LENGTH "${P2P_FLOORPLAN}" folders)
math(EXPR last "${last} - 1")
foreach(i RANGE ${last})
  string(JSON folder MEMBER "${P2P_FLOORPLAN}" folders ${i})
  file(GLOB place src/*/${folder} src/${folder})   # testing is a group by itself
  list(FILTER place EXCLUDE REGEX "/src/testing/[^/]+$")   # and its subfolders are no folders of the floor plan
  add_subdirectory(${place})
endforeach()
add_subdirectory(services/system)
add_subdirectory(sdk/python/native)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/sdk/node ${CMAKE_BINARY_DIR}/sdk/node SYMBOLIC)   # a node looks for it beside sdk/python
if(P2P_PORTABLE)   # only the programs; packaging/portable/build takes the other files from the release tree
  return()
endif()
if(NOT P2P_QUICK AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")   # these would be what is measured
  add_subdirectory(bench)
endif()
set(P2P_RUN_TEST ${PROJECT_SOURCE_DIR}/tests/run.py)
foreach(part tests/api tests/host tests/cli tests/guide tests/compile_fail tests/sdk_budget tests/instructions
    tests/allocations tests/scenarios tests/simulation tests/gossip tests/interop tests/load tests/namespaces tests/network
    tests/openapi tests/package tests/browser tests/mcp tests/releases tests/machines tests/portable tests/example_feature
    tests/sso tests/apply)
  add_subdirectory(${part})
endforeach()
include(cmake/Install.cmake)
add_subdirectory(sdk/cpp/testing)   # adds its library to the package
include(cmake/Checks.cmake)
