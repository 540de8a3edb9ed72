# Clusters that mix this build with an earlier release, which is built from git history. Needs root, else skipped.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
if(NOT BUILD_TESTING OR NOT P2P_RELEASE)
  return()
endif()
# Further arguments are cases of availability_test.py, IsolatedCalls, Failover, Stores, ServiceActions, Teams, Apply, Applications, Title or Owners.
function(p2p_release_tests version commit)
  set(folder ${PROJECT_SOURCE_DIR}/build/releases/${commit})
  add_test(NAME releases.${version}.build COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build_release.sh ${commit} ${folder})
  set_tests_properties(releases.${version}.build PROPERTIES LABELS releases FIXTURES_SETUP release_${version} RUN_SERIAL TRUE TIMEOUT 3600)
  foreach(case OldCoordinator NewCoordinator Renewal Labels Rules LargeCluster Upgrade ${ARGN})
    set(file mixed_test.py)
    if(case STREQUAL IsolatedCalls)
      set(file ../network/isolated_calls_test.py)
    elseif(case STREQUAL Stores)
      set(file stores_test.py)
    elseif(case STREQUAL Failover)
      set(file failover_test.py)
    elseif(case STREQUAL ServiceActions)
      set(file service_actions_test.py)
    elseif(case STREQUAL Teams)
      set(file teams_test.py)
    elseif(case STREQUAL Apply)
      set(file apply_test.py)
    elseif(case STREQUAL Applications)
      set(file applications_test.py)
    elseif(case STREQUAL Title)
      set(file title_test.py)
    elseif(case STREQUAL Owners)
      set(file owners_test.py)
    elseif(case IN_LIST ARGN)
      set(file availability_test.py)
    endif()
    add_test(NAME releases.${version}.${case} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${case})
    set_tests_properties(releases.${version}.${case} PROPERTIES LABELS releases FIXTURES_REQUIRED release_${version} TIMEOUT 600
      ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin;P2P_OLD_ADMIN=${folder}/build/quick/p2p_admin"
      SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
  endforeach()
endfunction()
p2p_release_tests(1.1.0 63b619eb)
p2p_release_tests(1.2.0 3f21bbce)
p2p_release_tests(1.3.0 51357e35 OldWorker OldWriter Receivers IsolatedCalls Stores Failover ServiceActions Teams Apply)
p2p_release_tests(1.4.0 8b988101 Applications Title Owners)

# On machines with systemd, so it needs the package of that release.
set(folder ${PROJECT_SOURCE_DIR}/build/releases/3ff90f7d)
add_test(NAME releases.1.5.0.build COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build_release.sh 3ff90f7d ${folder} 1.5.0)
set_tests_properties(releases.1.5.0.build PROPERTIES LABELS releases FIXTURES_SETUP release_1.5.0 RUN_SERIAL TRUE TIMEOUT 3600)
add_test(NAME releases.1.5.0.Installed COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/installed_test.py)
set_tests_properties(releases.1.5.0.Installed PROPERTIES LABELS releases FIXTURES_REQUIRED release_1.5.0 TIMEOUT 1800
  ENVIRONMENT "P2P_TREE=${PROJECT_BINARY_DIR};P2P_OLD_PACKAGES=${folder}/build/quick/packages")
add_test(NAME releases.1.5.0.Outages COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/outages_test.py)
set_tests_properties(releases.1.5.0.Outages PROPERTIES LABELS releases FIXTURES_REQUIRED release_1.5.0 TIMEOUT 600
  ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin;P2P_OLD_ADMIN=${folder}/build/quick/p2p_admin"
  SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
add_test(NAME releases.1.5.0.Archives COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/archives_test.py)
set_tests_properties(releases.1.5.0.Archives PROPERTIES LABELS releases FIXTURES_REQUIRED release_1.5.0 TIMEOUT 600
  ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin;P2P_OLD_ADMIN=${folder}/build/quick/p2p_admin"
  SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
