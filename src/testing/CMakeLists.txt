p2p_folder(testing)
