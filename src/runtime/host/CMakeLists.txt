p2p_folder(host)
