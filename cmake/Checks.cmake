# The tests that are no program of ours: the includes, the format, scripts, documents; and, in the release tree, the
# demo. Included last by the top-level CMakeLists.txt.
#
# ctest starts what has the highest COST first, in a serial run too: quickest first is 1000 for the checks here, 100
# for the unit tests (P2PFolder.cmake), 0 for what starts nodes, or 5 if it takes so long that it would be left running
# alone at the end. Without a COST ctest would put first what took longest last time.
option(P2P_CHECKS "register the tests of text: includes, format, shell, documents" ON)
option(P2P_RELEASE "register what is tested of the shipped flags alone: the demo, and how many instructions a call takes" OFF)

function(p2p_check name)   # p2p_check(<name> COMMAND...)
  if(NOT TEST ${name})
    add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  endif()
  set_tests_properties(${name} PROPERTIES COST 1000 TIMEOUT 300 LABELS check SKIP_RETURN_CODE 77)
endfunction()

if(P2P_CHECKS)
  p2p_check(floorplan tools/check_floorplan.py --doc ARCHITECTURE.md)
  p2p_check(names tools/check_names.py)
  p2p_check(docs tools/check_docs.py)
  p2p_check(check_docs tests/tools/check_docs_test.py)
  p2p_check(phrases tools/check_phrases.py)
  p2p_check(check_phrases tests/tools/check_phrases_test.py)
  p2p_check(shellcheck tools/check_shell.sh)
  p2p_check(python tools/check_python.sh)
  p2p_check(run_tests tests/tools/run_tests_test.py)
  p2p_check(waits tests/tools/waits_test.py)
  p2p_check(check_tidy tests/tools/check_tidy_test.py)
  p2p_check(format tools/format.sh --check)
endif()
add_subdirectory(${PROJECT_SOURCE_DIR}/tests/fuzz)
if(P2P_RELEASE)
  add_test(NAME demo COMMAND tools/demo.sh WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(demo PROPERTIES TIMEOUT 180 RESOURCE_LOCK port_8001 ENVIRONMENT "P2P_ADMIN=${PROJECT_BINARY_DIR}/p2p_admin")
endif()
