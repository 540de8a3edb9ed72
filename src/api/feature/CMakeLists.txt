p2p_folder(feature)
