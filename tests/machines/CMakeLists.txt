# The package on machines with a real systemd (testbed/systemd): part `machines` of ./run test. Needs root, else skipped.
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize" OR NOT BUILD_TESTING)
  return()
endif()
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
set(common LABELS machines ENVIRONMENT "P2P_TREE=${PROJECT_BINARY_DIR}")

# A test of its own, so that the first download does not count towards the time limit of another.
add_test(NAME machines.images COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${PROJECT_SOURCE_DIR}/tests/testbed/systemd/images.py)
set_tests_properties(machines.images PROPERTIES ${common} TIMEOUT 1800 SKIP_RETURN_CODE 77 FIXTURES_SETUP machine_images)

function(p2p_machines_test name)   # p2p_machines_test(<name> FILE [CLASS])
  add_test(NAME machines.${name} COMMAND ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${ARGN})
  set_tests_properties(machines.${name} PROPERTIES ${common} TIMEOUT 600 FIXTURES_REQUIRED machine_images
    SKIP_REGULAR_EXPRESSION "Ran [0-9]+ tests? in [0-9.]+s\n\nOK \\(skipped=")
endfunction()

file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.py)
foreach(test ${tests})
  cmake_path(GET test STEM name)
  string(REGEX REPLACE "_test$" "" name ${name})
  if(name STREQUAL "availability")   # its classes mostly wait, so they run side by side
    p2p_machines_test(availability ${test} MovableCopies)
    p2p_machines_test(availability_fixed ${test} FixedCopies Obstacles)
  else()
    p2p_machines_test(${name} ${test})
  endif()
endforeach()
set(emergencies bad_version coordinator full_disk majority secret worker_disk)
list(TRANSFORM emergencies PREPEND machines.emergencies_)
# The first of these to run makes a larger image.
set_tests_properties(machines.application_guide machines.readme ${emergencies} PROPERTIES TIMEOUT 1500)
set_tests_properties(machines.availability machines.availability_fixed machines.upgrade PROPERTIES TIMEOUT 900)
set_tests_properties(machines.offsite_backups PROPERTIES TIMEOUT 1500)   # it waits for several schedules
set_tests_properties(machines.ansible PROPERTIES TIMEOUT 1500)   # the longest, with two releases of Ansible
p2p_long_test(machines.programs.long 3600 ${CMAKE_COMMAND} -E env P2P_TREE=${PROJECT_BINARY_DIR}
  ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/programs_test.py --long)
p2p_long_test(machines.program_endings.long 1200 ${CMAKE_COMMAND} -E env P2P_TREE=${PROJECT_BINARY_DIR}
  ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/program_endings_test.py --long)
# Its first run also builds release 1.5.0.
p2p_long_test(machines.operations.long 9000 ${CMAKE_COMMAND} -E env P2P_TREE=${PROJECT_BINARY_DIR}
  ${Python3_EXECUTABLE} ${P2P_RUN_TEST} ${CMAKE_CURRENT_SOURCE_DIR}/operations/operations_test.py)
