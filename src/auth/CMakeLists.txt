p2p_folder(auth
  HEADERS access_merge.hpp access_table.hpp epoch.hpp authenticator.hpp bearer.hpp failed_logins.hpp host_check.hpp jwt.hpp jwt_parts.hpp key_ring.hpp local_trust.hpp
          policy.hpp request_rates.hpp scopes.hpp secret_check.hpp session.hpp token_cache.hpp token_endpoint.hpp
  SOURCES access_merge.cpp access_table.cpp epoch.cpp access_table_json.cpp authenticator.cpp bearer.cpp failed_logins.cpp host_check.cpp jwt.cpp jwt_parts.cpp key_ring.cpp local_trust.cpp
          policy.cpp request_rates.cpp scopes.cpp secret_check.cpp session.cpp token_cache.cpp token_endpoint.cpp
  TESTS access_merge_test.cpp access_table_test.cpp authenticator_test.cpp failed_logins_test.cpp host_check_test.cpp jwt_attack_test.cpp jwt_test.cpp key_ring_test.cpp
        local_trust_test.cpp request_rates_test.cpp scopes_test.cpp session_test.cpp token_cache_test.cpp token_endpoint_test.cpp)
target_link_libraries(p2p_auth PRIVATE OpenSSL::Crypto)
