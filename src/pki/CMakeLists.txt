p2p_folder(pki
  HEADERS certificate.hpp certificate_identity.hpp certificate_request.hpp cluster_ca.hpp
          enrolment_register.hpp enrolment_token.hpp host_claim.hpp public_certificate.hpp renewal_schedule.hpp serial_number.hpp
  SOURCES certificate.cpp certificate_identity.cpp certificate_request.cpp cluster_ca.cpp
          enrolment_register.cpp enrolment_token.cpp host_claim.cpp public_certificate.cpp renewal_schedule.cpp
          impl/alternative_names.cpp impl/openssl.cpp impl/pem.cpp impl/sign_certificate.cpp
  TESTS certificate_identity_test.cpp certificate_request_test.cpp certificate_test.cpp cluster_ca_test.cpp
        enrolment_register_test.cpp enrolment_token_test.cpp host_claim_test.cpp public_certificate_test.cpp
        renewal_schedule_test.cpp)
target_link_libraries(p2p_pki PRIVATE OpenSSL::Crypto)
