# Clusters that are disturbed: in network namespaces (root, ip and nft; else skipped), idle or full of calls, and flooded with
# junk on loopback. Not under sanitizers: what is tested is time. The long ones are run by `ctest -C long` alone; that of
# namespaces takes an hour.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
if(NOT BUILD_TESTING OR CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
  return()
endif()
foreach(name other_day held_syncs store_faults)
  add_library(p2p_${name} MODULE ${name}.cpp)
  set_target_properties(p2p_${name} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
  target_compile_options(p2p_${name} PRIVATE -fno-sanitize=all)   # the programs that a node starts load it too
  target_link_options(p2p_${name} PRIVATE -fno-sanitize=all)
endforeach()
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  return()
endif()
foreach(name namespaces flood calls cache)
  add_test(NAME cluster.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties(cluster.${name} PROPERTIES LABELS "cluster;rare" TIMEOUT 600
    ENVIRONMENT "P2P_ADMIN=${CMAKE_BINARY_DIR}/p2p_admin"
    SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
endforeach()
p2p_long_test(cluster.namespaces.long 7200 ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/namespaces_test.py --long)
p2p_long_test(cluster.calls.long 3600 ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/calls_test.py --long)
# The first is full of waiting. The others are not: alone.
set_tests_properties(cluster.flood cluster.calls PROPERTIES RUN_SERIAL TRUE)
