# Clusters that mix this build with an earlier release, which is built from git history. Needs root, else skipped.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
if(NOT BUILD_TESTING OR NOT P2P_RELEASE)
  return()
endif()

# Further arguments go to build_release.sh.
macro(p2p_release release commit)
  set(version ${release})
  set(folder ${PROJECT_SOURCE_DIR}/build/releases/${commit})
  add_test(NAME releases.${version}.build COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build_release.sh ${commit} ${folder} ${ARGN})
  set_tests_properties(releases.${version}.build PROPERTIES LABELS releases FIXTURES_SETUP release_${version} RUN_SERIAL TRUE TIMEOUT 3600)
endmacro()

# With the release that was named last. Further arguments are classes of the file.
function(p2p_release_test name file)
  add_test(NAME releases.${version}.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${ARGN})
  set_tests_properties(releases.${version}.${name} PROPERTIES LABELS releases FIXTURES_REQUIRED release_${version} TIMEOUT 600
    ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin;P2P_OLD_ADMIN=${folder}/build/quick/p2p_admin"
    SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
endfunction()

p2p_release(1.3.0 51357e35)
p2p_release_test(TooOld too_old_test.py)

p2p_release(1.5.0 3ff90f7d 1.5.0)
foreach(case OldCoordinator NewCoordinator Renewal Upgrade)
  p2p_release_test(${case} mixed_test.py ${case})
endforeach()
p2p_release_test(Outages outages_test.py)
p2p_release_test(Archives archives_test.py)
p2p_release_test(InheritedData inherited_data_test.py)
# On machines with systemd, so it needs the package of that release.
add_test(NAME releases.1.5.0.Installed COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/installed_test.py)
set_tests_properties(releases.1.5.0.Installed PROPERTIES LABELS releases FIXTURES_REQUIRED release_1.5.0 TIMEOUT 1800
  ENVIRONMENT "P2P_TREE=${PROJECT_BINARY_DIR};P2P_OLD_PACKAGES=${folder}/build/quick/packages")
