# Every host against docs/protocol/service-host.md: conformance.py plays the node. And what else can be said of hosts
# without one: the tests of the SDK in Python and of the example in Node.js. The unit tests of the other Python packages are here too.
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
set(seconds 300)
if(CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  set(seconds 600)
endif()

function(host_test name)   # host_test(<name> COMMAND...)
  add_test(NAME host.${name} COMMAND ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(host.${name} PROPERTIES LABELS host TIMEOUT ${seconds}
    ENVIRONMENT "PYTHONPATH=${PROJECT_BINARY_DIR}/sdk/python;PYTHONDONTWRITEBYTECODE=1;P2P_CXX_FLAGS=${CMAKE_CXX_FLAGS}")
endfunction()
function(conforms name)   # conforms(<name> COMMAND...): the host that COMMAND starts, with services/<name>
  host_test(${name} ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/conformance.py
            --service ${CMAKE_CURRENT_SOURCE_DIR}/services/${name} -- ${ARGN})
endfunction()

add_library(p2p_conformance MODULE services/cpp/main.cpp)
set_target_properties(p2p_conformance PROPERTIES PREFIX "" CXX_VISIBILITY_PRESET hidden)
target_link_libraries(p2p_conformance PRIVATE p2psdk)
conforms(cpp $<TARGET_FILE:p2p_service_host> $<TARGET_FILE:p2p_conformance>)
host_test(cpp_timer_failures ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/timer_failures_test.py
          $<TARGET_FILE:p2p_service_host> $<TARGET_FILE:p2p_conformance>)
conforms(python ${Python3_EXECUTABLE} -s -m service_framework)
host_test(python_sdk ${Python3_EXECUTABLE} -m unittest discover -v -s sdk/python/tests)
# Debian's Python, for which ./run installs the plugins and pydantic.
host_test(python_kit_pytest /usr/bin/python3 -m pytest -q -p no:cacheprovider sdk/python/tests/with_pytest.py)
host_test(python_sdk_pydantic /usr/bin/python3 -m unittest discover -v -s sdk/python/tests -p test_model.py)
function(can_run result program)   # a version manager has a placeholder for every version that it knows
  execute_process(COMMAND ${program} -c "" RESULT_VARIABLE status OUTPUT_QUIET ERROR_QUIET)
  if(NOT status EQUAL 0)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()
foreach(minor 9 10 12 13 14 14t)   # the other supported versions, where they are installed
  find_program(PYTHON_3_${minor} python3.${minor} VALIDATOR can_run NO_CACHE)
  if(PYTHON_3_${minor})
    host_test(python_3_${minor} ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/conformance.py
              --service ${CMAKE_CURRENT_SOURCE_DIR}/services/python -- ${PYTHON_3_${minor}} -s -m service_framework)
    host_test(python_sdk_3_${minor} ${PYTHON_3_${minor}} -m unittest discover -v -s sdk/python/tests)
  endif()
endforeach()
foreach(example cert_alerts cert_scan nginx_healer work_queue)
  host_test(${example} ${Python3_EXECUTABLE} -m unittest discover -v -s services/examples/${example})
endforeach()
host_test(python_client ${Python3_EXECUTABLE} -m unittest discover -v -s sdk/client/tests)
host_test(ansible_plugins ${Python3_EXECUTABLE} -m unittest discover -v -s sdk/ansible/tests)

find_program(NODE_JS node)
if(NODE_JS)
  host_test(node_sdk_conformance ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/conformance.py
            --service ${CMAKE_CURRENT_SOURCE_DIR}/services/node -- ${NODE_JS} ${PROJECT_SOURCE_DIR}/sdk/node/dist/main.js)
  host_test(node_sdk_process ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/node_sdk_test.py -v)
  file(GLOB node_tests CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/sdk/node/tests/*.test.*js)
  foreach(file ${node_tests})
    get_filename_component(name ${file} NAME_WE)
    host_test(node_sdk_${name} ${NODE_JS} ${file})
  endforeach()
  conforms(node ${NODE_JS} host.js)
  host_test(node_clock ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/node_clock_test.py -v)
else()
  host_test(node_sdk sh -c "echo 'Node.js is not installed (apt install nodejs)' && exit 77")
  set_tests_properties(host.node_sdk PROPERTIES SKIP_RETURN_CODE 77)
endif()
