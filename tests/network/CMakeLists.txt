# Clusters of several machines, each a network namespace with its own user and state directory: needs root, else skipped.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
if(NOT BUILD_TESTING)
  return()
endif()
set(seconds 1200)   # the longest take 5 minutes alone, and twice that beside other tests
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")   # each command starts much more slowly
  set(seconds 1800)
  set(arguments_of_seeded --jobs 1)   # four clusters at once overload two cores
endif()
file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.py)
foreach(test ${tests})
  cmake_path(GET test STEM name)
  string(REPLACE _test "" name ${name})
  add_test(NAME network.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${test} ${arguments_of_${name}})
  set_tests_properties(network.${name} PROPERTIES LABELS network TIMEOUT ${seconds}
    ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
    SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
endforeach()
set_tests_properties(network.seeded PROPERTIES SKIP_RETURN_CODE 77 PROCESSORS 2)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")   # beside other tests, its nodes miss the 2 seconds to confirm a change
  set_tests_properties(network.ca_rotation PROPERTIES RUN_SERIAL ON)
endif()
p2p_long_test(network.store_flood.long 4200 ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/store_flood_test.py --long)
foreach(name store_backup store_moves work_queue quorum quorum_failover quorum_history failover dial_out_faults endpoints service_store request_keys store_disk store_space store_followers schedules availability program_rollouts)
  p2p_long_test(network.${name}.long 3600 ${CMAKE_COMMAND} -E env P2P_LONG_TESTS=1
    ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
